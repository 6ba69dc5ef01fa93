namespace RaftKv.Systems;

/// <summary>
/// Makes a sequence of calls from a seed, and prints each with its result. The lines must be the same in the simulator
/// and on the real system.
/// </summary>
internal abstract class GeneratedCalls(int seed)
{
    private readonly Random _random = new(seed);

    /// <summary>A folder that the calls may fill. It is empty at first.</summary>
    protected static string Folder => Environment.GetEnvironmentVariable("FOLDER") ?? "/data";

    public static async Task RunAsync(string kind, int seed, int count)
    {
        GeneratedCalls calls = kind switch
        {
            "files" => new FileCalls(seed, isDeployed: false),
            "deployed-files" => new FileCalls(seed, isDeployed: true),
            "sockets" => new SocketCalls(seed),
            "sql" => new SqlCalls(seed),
            "redeclarations" => new Redeclarations(seed),
            _ => new BrokerCalls(seed),
        };
        for (var number = 1; number <= count; number++)
            Console.WriteLine($"{number} {await calls.NextAsync()}");
    }

    /// <returns>The call and its result.</returns>
    protected abstract Task<string> NextAsync();

    protected int Below(int limit) => _random.Next(limit);

    protected bool Coin() => Below(2) == 0;

    protected T OneOf<T>(params T[] choices) => choices[Below(choices.Length)];
}
