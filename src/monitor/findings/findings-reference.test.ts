import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../base/test-support/project-root.ts';
import { generatedFiles } from './findings-reference.ts';

for (const [path, renew] of Object.entries(generatedFiles)) {
  test(`${path} agrees with the table of findings`, () => {
    const text = readFileSync(join(projectRoot, path), 'utf8');
    assert.ok(
      text === renew(text),
      `${path} is not up to date: run node scripts/docs-findings.mjs`,
    );
  });
}
