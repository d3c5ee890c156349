// Writes docs/COMMANDS.md and docs/METRICS.md from the tables of commands and of metrics.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadSource } from './load-source.mjs';
import { root } from './setup.mjs';

const { commandsMarkdown } = await loadSource('src/cli/commands-reference.ts');
const { metricsMarkdown } = await loadSource('src/monitor/metrics-reference.ts');
writeFileSync(join(root, 'docs/COMMANDS.md'), commandsMarkdown());
writeFileSync(join(root, 'docs/METRICS.md'), metricsMarkdown());
