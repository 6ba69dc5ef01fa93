namespace Samples;

/// <summary>The result of a payment or a query.</summary>
public sealed record Account(long Balance, long Payments);
