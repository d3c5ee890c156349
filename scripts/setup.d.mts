/** What scripts in TypeScript use of setup.mjs. */
export const root: string;
export function ensureInstalled(): void;
export function ensureBuilt(): Promise<boolean>;
