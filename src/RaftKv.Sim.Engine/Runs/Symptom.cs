namespace RaftKv.Sim;

/// <summary>A sign of an outage in a deployment, such as an error status or a long wait.</summary>
/// <param name="Kind">Its name in comparisons with the control runs, without ids and times.</param>
/// <param name="Seed">The seed that has shown it.</param>
/// <param name="Text">The description of one occurrence.</param>
internal sealed record Symptom(string Kind, ulong Seed, string Text);
