/**
 * Declares the few globals that every JavaScript platform provides but that are missing from the
 * ECMAScript library types. None of these globals depends on the environment. Clocks, timers,
 * random numbers and sockets come from `Platform` instead.
 */
interface AbortSignal {
  readonly aborted: boolean;
  // biome-ignore lint/suspicious/noExplicitAny: as the platforms declare it.
  readonly reason: any;
  addEventListener(type: "abort", listener: () => void): void;
  removeEventListener(type: "abort", listener: () => void): void;
}

declare class AbortController {
  readonly signal: AbortSignal;
  abort(reason?: unknown): void;
}

declare function queueMicrotask(callback: () => void): void;

declare class TextEncoder {
  encode(text: string): Uint8Array;
}

declare function btoa(bytes: string): string;

declare class TextDecoder {
  constructor(encoding?: string, options?: { readonly ignoreBOM?: boolean });
  decode(bytes: Uint8Array): string;
}
