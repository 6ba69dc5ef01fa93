using Google.Protobuf;

namespace RaftKv.Torture.Loads;

/// <summary>Says how to make the answers of a method large, or its calls many.</summary>
/// <param name="Method">The method, such as <c>KV/Range</c>, <c>Clerk/Scan</c> or <c>/metrics</c>.</param>
/// <param name="Name">Tells the recipes of a method apart.</param>
/// <param name="Calls">The calls of each client.</param>
/// <param name="PrepareAsync">Writes the data that the calls need.</param>
internal sealed record Recipe(
    string Method, string Name, int Calls, Func<LoadStore, LoadSize, Task<Workload>> PrepareAsync)
{
    /// <summary>The connections of each of the four clients of a recipe that is spread.</summary>
    private const int SpreadConnections = 100;

    /// <summary>The connections of each client; <see langword="null"/>: as many as its behaviour needs.</summary>
    public int? Connections { get; private init; }

    /// <summary>Whether the size of the load is the number of its calls, and not the size of each.</summary>
    public bool HasManyCalls { get; private init; }

    /// <summary>Whether the requests are compressed, which only gRPC can do.</summary>
    public bool UsesGzip { get; init; }

    /// <summary>Creates a recipe whose calls are spread over hundreds of connections.</summary>
    public static Recipe Spread(
        string method, int callsPerConnection, Func<LoadStore, LoadSize, Task<Workload>> prepare,
        string name = "spread") =>
        new(method, name, callsPerConnection * SpreadConnections, prepare) { Connections = SpreadConnections };

    /// <summary>Creates a recipe with many small calls.</summary>
    public static Recipe Many(
        string method, int calls, Func<LoadStore, LoadSize, Task<Workload>> prepare, string name = "many") =>
        new(method, name, calls, prepare) { HasManyCalls = true };

    /// <summary>Creates a recipe that repeats one small request, and needs no data.</summary>
    /// <param name="method">The method.</param>
    /// <param name="calls">The calls of each client.</param>
    /// <param name="request">The request.</param>
    /// <param name="error">See <see cref="Workload.Error"/>.</param>
    public static Recipe Many(string method, int calls, IMessage request, string? error = null) =>
        Many(method, calls, (_, _) => Task.FromResult(new Workload(request) { Error = error }));
}
