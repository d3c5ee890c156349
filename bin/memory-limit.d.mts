/** Tests give a folder that stands for the root of the file system. */
export function memoryLimit(root?: string): number;
