import { testDamages } from './damage-table.ts';

testDamages('whole');
