// Writes the alert rules of deploy/ and the tables of findings in docs/MONITORING.md from src/monitor/findings/finding-kinds.ts.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generatedFiles } from '../src/monitor/findings/findings-reference.ts';
import { root } from './setup.mjs';

for (const [name, renew] of Object.entries(generatedFiles)) {
  const path = join(root, name);
  writeFileSync(path, renew(readFileSync(path, 'utf8')));
}
