using System.Diagnostics;

namespace RaftKv.Diagnostics;

/// <summary>
/// The tracing of one simulated world. A listener to the process's source would change the runs on all other threads,
/// and random ids would keep a seed from repeating.
/// </summary>
/// <param name="Source">Creates the spans.</param>
/// <param name="IdOf">Returns the id of a span for a message.</param>
internal sealed record SimulatedTracing(ActivitySource Source, Func<Activity, string> IdOf);
