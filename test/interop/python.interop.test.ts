/** The official Python client. */
import { join } from 'node:path';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { runProgram } from './program.ts';
import { pythonWithClient } from './python-client.ts';
import { type Client, interopSuite } from './suite.ts';

const program = join(projectRoot, 'test/interop/python/client.py');

function client(): Client {
  const python = pythonWithClient();
  if ('missing' in python) return python;
  return { run: runProgram('python3', ['-u', program], python.env) };
}

interopSuite('Python', client());
