/** Only a server that makes or verifies a post-quantum signature loads the algorithms. */
export const loadMlDsa = () => __loadNow(import('./ml-dsa.ts'));
