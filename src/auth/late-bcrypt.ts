/** Only a server that compares a password with a hash loads the program of that thread. */
export const loadBcryptWorker = () => __loadNow(import('./bcrypt-source.ts')).source;
