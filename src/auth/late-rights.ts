/** Only a server whose users have rights loads the code that reads them. */
export const loadRights = () => __loadNow(import('./rights.ts'));
