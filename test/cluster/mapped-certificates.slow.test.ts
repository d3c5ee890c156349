import { test } from 'node:test';
import { caseNames, checkCertificate } from './mapped-certificates.ts';

for (const name of caseNames)
  test(`who comes in: ${name}`, (t) => checkCertificate(t, 'tnatsd', name));
