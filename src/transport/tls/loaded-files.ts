/** A connection that is dialled reads the files of its tls block. Where the server has checked them, it gets the contents that have passed. */
import type { TlsOptions } from '../../options/types.ts';

export const loadedFiles = new WeakMap<TlsOptions, (path: string) => Buffer>();
