/** A module of its own, so that only a server which compares a password with a hash loads this program. */
export const source: string = import.meta.resolve('./bcrypt-worker.ts');
