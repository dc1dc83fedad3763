// Constants that bundle.mjs substitutes.

/** The source text of the worker. */
declare const WORKER: string;

/** The source text of the JavaScript node runtime. */
declare const RUNTIME: string;
