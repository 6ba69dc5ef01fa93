namespace RaftKv.Torture.Drills;

/// <summary>A column of the table: a program, or the committed counts.</summary>
/// <param name="Name">The heading.</param>
/// <param name="RunAsync">Gives the outcome of a drill's run with some number, from 1.</param>
internal sealed record Contestant(string Name, Func<Drill, int, Task<Outcome>> RunAsync);
