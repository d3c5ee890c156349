import * as fs from 'node:fs';

/** The real files and environment, for reading a configuration (options/options-io.ts). */
export const nodeConfigFiles = {
  readFile: (path: string): Buffer => fs.readFileSync(path),
  list: (path: string): string[] => fs.readdirSync(path),
  env: (name: string): string | undefined => process.env[name],
  stat(path: string): { isDirectory: boolean; mode: number } | undefined {
    try {
      const stat = fs.statSync(path);
      return { isDirectory: stat.isDirectory(), mode: stat.mode & 0o777 };
    } catch {
      // The file is missing, its path goes through a file, or access is denied.
      return undefined;
    }
  },
};
