export const referenceVersion = '2.15.4';
