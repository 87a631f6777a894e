/**
 * Ships with the published types. It declares the globals that they use, for projects whose
 * compiler has neither the DOM nor the Node library, or a library from before 2023. If the globals
 * are already declared, this file has no effect.
 */
interface SymbolConstructor {
  readonly asyncDispose: unique symbol;
}

interface AsyncDisposable {
  [Symbol.asyncDispose](): PromiseLike<void>;
}

interface AbortSignal {
  readonly aborted: boolean;
  // biome-ignore lint/suspicious/noExplicitAny: as the platforms declare it.
  readonly reason: any;
}
