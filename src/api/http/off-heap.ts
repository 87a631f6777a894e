/** Keeps large response bodies out of the heap while they wait for their client. */

const LARGE_CHARACTERS = 64 * 1024;

/**
 * Returns a large text as bytes. An unsent string needs several times the memory that its account
 * is charged: up to two bytes per character, and a second copy once Node has prepended the headers.
 */
export const offHeap = (text: string): string | Buffer =>
  text.length < LARGE_CHARACTERS ? text : Buffer.from(text);

/** The options that make a WebSocket send the result of `offHeap` as a text frame. */
export const AS_TEXT = { binary: false } as const;
