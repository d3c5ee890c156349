/** Only a server whose users have denials or rights loads the code that applies them to JetStream. */
export const loadGuard = () => __loadNow(import('../../rights/connection-guard.ts'));
