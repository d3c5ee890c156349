import text from 'worker:./bcrypt-worker.ts';

export const source: string = text;
