/** Methods of `Buffer` that are old and widely used, but that Node does not document. */
interface Latin1Routines {
  latin1Slice(this: Uint8Array, start: number, end: number): string;
  latin1Write(this: Uint8Array, text: string, offset: number): number;
}
export const { latin1Slice, latin1Write } = Buffer.prototype as unknown as Latin1Routines;
