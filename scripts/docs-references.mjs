// Writes docs/COMMANDS.md and docs/METRICS.md from the tables of commands and of metrics.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { commandsMarkdown } from '../src/cli/commands-reference.ts';
import { metricsMarkdown } from '../src/monitor/metrics-reference.ts';
import { root } from './setup.mjs';

writeFileSync(join(root, 'docs/COMMANDS.md'), commandsMarkdown());
writeFileSync(join(root, 'docs/METRICS.md'), metricsMarkdown());
