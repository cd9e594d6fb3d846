export function testScale(): number;
