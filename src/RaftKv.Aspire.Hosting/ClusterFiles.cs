using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Aspire.Hosting;

namespace RaftKv.Aspire;

/// <summary>The directory of a cluster, and its ports. The servers' data names them, so they stay with it.</summary>
internal sealed class ClusterFiles(string name, int size) : IDisposable
{
    // The systems give higher ports to outgoing connections, which could take one between two runs.
    private const int FirstPort = 20_000;
    private const int LastPort = 32_000;
    private const int MostProbes = 1000;

    private static readonly HashSet<int> _chosen = [];

    private RunDirectory? _temporary;
    private string _folder = "";

    /// <summary>The directory in which the cluster keeps its own; <see langword="null"/>: a temporary one.</summary>
    public string? Parent { get; set; }

    /// <summary>The port of each server. They are known once the files are open.</summary>
    public IReadOnlyList<int> Ports { get; private set; } = [];

    public IEnumerable<int> Ids => Enumerable.Range(1, size);

    public string AddressOf(int id) => $"{IPAddress.Loopback}:{Ports[id - 1]}";

    public string DirectoryOf(int id) => Path.Combine(_folder, $"{id}");

    /// <summary>Reads the stored ports, or creates the cluster.</summary>
    /// <param name="runs">The directory for the clusters that end with their run.</param>
    /// <param name="found">Writes the first data of the server with an id.</param>
    public async Task OpenAsync(string runs, Func<int, Task> found)
    {
        var parent = Parent ?? (_temporary = new RunDirectory(runs)).Path;
        var folder = Path.Combine(parent, name);
        if (!Directory.Exists(folder))
        {
            // An interrupted start must not leave half a cluster.
            _folder = Directory.CreateDirectory($"{folder}.{Guid.NewGuid():N}").FullName;
            Ports = ChoosePorts();
            await Task.WhenAll(Ids.Select(found));
            await File.WriteAllTextAsync(PortsFile(), JsonSerializer.Serialize(Ports));
            Directory.Move(_folder, folder);
        }

        _folder = folder;
        Ports = await ReadPortsAsync();
        if (Ports.Count != size)
            throw Unusable($"has {Ports.Count} servers, and not {size}");
        if (Ports.FirstOrDefault(port => !IsFree(port)) is > 0 and var taken)
            throw new DistributedApplicationException(
                $"The cluster '{name}' needs the port {taken}. End the program that uses it, such as another AppHost.");
    }

    public void Dispose() => _temporary?.Dispose();

    private static bool IsFree(int port)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port);
        try
        {
            listener.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private int[] ChoosePorts()
    {
        // The other clusters of this process may not listen yet.
        lock (_chosen)
        {
            var drawn = Enumerable.Range(0, MostProbes).Select(_ => Random.Shared.Next(FirstPort, LastPort));
            int[] ports = [.. drawn.Where(port => IsFree(port) && _chosen.Add(port)).Take(size)];
            return ports.Length == size ? ports : throw Unusable($"finds no free ports from {FirstPort} on");
        }
    }

    private async Task<int[]> ReadPortsAsync()
    {
        try
        {
            return JsonSerializer.Deserialize<int[]>(await File.ReadAllTextAsync(PortsFile())) ?? [];
        }
        catch (Exception failure) when (failure is FileNotFoundException or JsonException)
        {
            throw new DistributedApplicationException(
                $"{_folder} has no readable ports.json, so it is no directory of the cluster '{name}'.");
        }
    }

    private string PortsFile() => Path.Combine(_folder, "ports.json");

    private DistributedApplicationException Unusable(string problem) =>
        new($"The cluster '{name}' in {_folder} {problem}. To begin without its data, delete that directory.");
}
