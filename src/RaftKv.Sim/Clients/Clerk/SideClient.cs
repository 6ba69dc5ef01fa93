using System.Globalization;
using System.Text;
using RaftKv.Client;
using RaftKv.Platform;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Workload;

/// <summary>
/// A client of an <see cref="ISideStore"/>. It reads and writes until the faults end, and then reads each key. Its
/// operations are no incidents, so no seed draws it: it runs the schedules that a release has saved.
/// </summary>
internal sealed class SideClient
{
    private readonly SeedConfiguration _configuration;
    private readonly IDecisions _choose;
    private readonly int _keys;
    private readonly string _name;

    /// <summary>Creates a client and its host.</summary>
    /// <param name="world">The world.</param>
    /// <param name="configuration">The configuration of the seed.</param>
    /// <param name="number">The number of the client.</param>
    /// <param name="name">The beginning of all values that it writes, so that each value is written once.</param>
    /// <param name="keys">The number of keys that it uses.</param>
    /// <param name="options">Settings of its Clerk.</param>
    /// <param name="choose">Chooses what it does.</param>
    public SideClient(
        SimWorld world, SeedConfiguration configuration, int number, string name, int keys, ClerkOptions options,
        IDecisions choose)
    {
        (_configuration, _keys, _name, _choose) = (configuration, keys, name, choose);
        world.AddNode($"c{number}", platform => UseAsync(platform, new Clerk(platform, options)));
    }

    /// <summary>Whether the client has all its answers.</summary>
    public bool IsDone { get; private set; }

    private async void UseAsync(NodePlatform platform, Clerk clerk)
    {
        var began = platform.Time.GetTimestamp();
        for (var number = 1; platform.Time.GetElapsedTime(began) < _configuration.Faults.Duration; number++)
        {
            await Task.Delay(
                _choose.Between("think", TimeSpan.Zero, 2 * _configuration.Workload.ThinkTime), platform.Time);
            try
            {
                await AskAsync(clerk, number);
            }
            catch (ClerkException)
            {
                // The observer has recorded the outcome.
            }
        }

        for (var key = 0; key < _keys; key++)
            await clerk.GetAsync(Name(key));
        await clerk.DisposeAsync();
        IsDone = true;
    }

    private async Task AskAsync(Clerk clerk, int number)
    {
        var key = Name(_choose.Choose("key", _keys));
        var value = Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{_name}.{number} "));
        var operation = _choose.Choose("operation", 4);
        if (operation == 0)
            await clerk.PutAsync(key, value);
        else if (operation == 1)
            await clerk.AppendAsync(key, value);
        else
            await clerk.GetAsync(key);
    }

    private static string Name(int key) => string.Create(CultureInfo.InvariantCulture, $"s{key}");
}
