// node scripts/record-auth-matrix.mjs: records what the real nats-server answers in the cells of
// test/auth-matrix. Needs nats-server 2.15.4 (NATS_SERVER, .cache/go-bin or ~/go/bin).
import { join } from 'node:path';
import { ensureInstalled, root, run } from './setup.mjs';

ensureInstalled();
run(process.execPath, ['test/auth-matrix/record.ts']);
const biome = join(root, 'node_modules/@biomejs/biome/bin/biome');
run(process.execPath, [biome, 'format', '--write', 'test/auth-matrix/recorded.json']);
