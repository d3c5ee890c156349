export function throttle(pids: () => readonly number[], share: number): () => void;
