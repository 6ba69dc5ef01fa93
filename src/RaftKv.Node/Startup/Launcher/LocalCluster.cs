using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using RaftKv.Client;

namespace RaftKv.Node.Startup;

/// <summary>Node processes on this machine, each with its own directory.</summary>
/// <param name="clusterId">The cluster's name.</param>
/// <param name="directory">The directory of all nodes.</param>
/// <param name="plainOutput">Receives messages and the nodes' logs if there is no screen.</param>
/// <param name="screen">The live table; null: none.</param>
internal sealed class LocalCluster(
    string clusterId, ClusterDirectory directory, TextWriter plainOutput, ClusterScreen? screen = null) : IDisposable
{
    private static readonly TimeSpan _stopTimeout = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<int, LaunchedNode> _nodes = [];
    private readonly SemaphoreSlim _control = new(1);
    private readonly TaskCompletionSource _allEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _running;

    /// <summary>The nodes, ordered by id.</summary>
    public List<LaunchedNode> Nodes => [.. _nodes.Values.OrderBy(node => node.Id)];

    /// <summary>The <see cref="EndpointsFile"/> that gets the nodes' addresses; null: none.</summary>
    public string? EndpointsPath { get; init; }

    private TextWriter Output => screen ?? plainOutput;

    /// <summary>Runs the cluster until it is told to stop or all nodes have ended.</summary>
    /// <returns><see langword="true"/> if it was told to stop.</returns>
    /// <exception cref="UsageException">The directory cannot be used with these arguments.</exception>
    /// <exception cref="IOException">An address is in use, or another process uses a node's data.</exception>
    public async Task<bool> RunAsync(
        int? nodes, int? firstPort, int? firstHttpPort, int? firstEtcdPort, int? shards, bool tls,
        CancellationToken cancellationToken)
    {
        if (EndpointsPath is not null)
            EndpointsFile.RequireReplaceable(EndpointsPath);
        var members = await directory.PrepareAsync(nodes, firstPort, firstHttpPort, firstEtcdPort, shards, tls);
        if (EndpointsPath is not null)
            EndpointsFile.Write(EndpointsPath, members.Select(Address));
        Output.WriteLine($"cluster {clusterId} in {directory.FullPath}");
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        foreach (var node in members)
            Start(node, ended.Token);
        foreach (var (id, address) in members[0].Members.Where(each => members.All(node => $"{node.Id}" != each.Key)))
            Output.WriteLine(
                $"node{id}  {address}  is a member without a directory here. Start it yourself, or replace it if it "
                + "is lost.");
        var control = LauncherControl.ServeAsync(
            directory.FullPath, request => AnswerAsync(request, ended.Token), ended.Token);
        var ready = SayWhenReadyAsync([.. members.Select(Address)], ended.Token);
        var user = screen?.RunAsync(this, ClusterDirectory.Find(directory.FullPath), ended.Token)
            ?? Task.Delay(Timeout.Infinite, ended.Token);
        var isStopped = await Task.WhenAny(_allEnded.Task, user) == user || cancellationToken.IsCancellationRequested;
        await ended.CancelAsync();
        await ready;
        await control;
        if (screen is not null)
        {
            await user;
            screen.Finish(showsLog: !isStopped);
        }

        if (!isStopped)
        {
            plainOutput.WriteLine("all nodes that this launcher started have ended");
            return false;
        }

        plainOutput.WriteLine("stopping");
        foreach (var (_, process) in _nodes.Values)
            process.RequestStop();
        var stopped = Task.WhenAll(_nodes.Values.Select(node => node.Process.WaitAsync()));
        await Task.WhenAny(stopped, Task.Delay(_stopTimeout, CancellationToken.None));
        return true;
    }

    /// <summary>Lets the launcher go on when all nodes have ended, because the user can restart them.</summary>
    public void OutliveNodes() => Interlocked.Increment(ref _running);

    /// <summary>Kills a node if it runs, and on request starts it again.</summary>
    public async Task KillAsync(int id, bool restarts, CancellationToken stopping)
    {
        // A key and another command must not start the same node twice.
        await _control.WaitAsync(CancellationToken.None);
        // A cluster of one node does not end when this node restarts.
        Interlocked.Increment(ref _running);
        try
        {
            await _nodes[id].Process.KillAsync();
            if (restarts)
                Start(_nodes[id].Options, stopping);
        }
        finally
        {
            CountEnd();
            _control.Release();
        }
    }

    /// <summary>Kills the processes that still run.</summary>
    public void Dispose()
    {
        foreach (var (_, process) in _nodes.Values)
            process.Dispose();
        _control.Dispose();
    }

    private static string Address(NodeOptions node) => node.Members[$"{node.Id}"];

    private void Start(NodeOptions node, CancellationToken stopping)
    {
        Action<string> log = screen is null ? plainOutput.WriteLine : screen.AddLog;
        var process = NodeProcess.Start(directory.ConfigFile(node.Id), line => log($"node{node.Id} | {line}"));
        _nodes[node.Id] = new(node, process);
        Interlocked.Increment(ref _running);
        var http = node.HttpEndPoint() is { } endPoint ? $"  http://{endPoint}" : "";
        var etcd = node.Etcd() is { } served ? $"  etcd {served.EndPoint}" : "";
        Output.WriteLine(
            $"node{node.Id}  {Address(node)}{http}{etcd}  {directory.NodeDirectory(node.Id)}  process {process.Id}");
        _ = WatchAsync(node.Id, process, stopping);
    }

    /// <summary>Kills or restarts a node for another command.</summary>
    /// <param name="request">The verb and the node's id, address or etcd endpoint.</param>
    /// <param name="stopping">Ends when the launcher stops.</param>
    /// <returns>Why it was not done; empty if it was.</returns>
    private async Task<string> AnswerAsync(string request, CancellationToken stopping)
    {
        if (request.Split(' ') is not [var verb and ("kill" or "restart"), var endpoint])
            return $"'{request}' is no request.";
        if (Nodes.Find(each => each.HasName(endpoint)) is not { } node)
            return $"No node serves {endpoint}. The ids are {string.Join(", ", Nodes.Select(each => each.Id))}.";
        await KillAsync(node.Id, restarts: verb == "restart", stopping);
        return "";
    }

    private void CountEnd()
    {
        if (Interlocked.Decrement(ref _running) == 0)
            _allEnded.TrySetResult();
    }

    private async Task WatchAsync(int id, NodeProcess process, CancellationToken stopping)
    {
        var end = await process.WaitAsync();
        if (screen is not null && !stopping.IsCancellationRequested)
        {
            screen.WriteLine($"node{id} (process {process.Id}) {end}.");
        }
        else if (!stopping.IsCancellationRequested)
        {
            Output.WriteLine($"node{id} (process {process.Id}) {end}. To start it again, in another terminal:");
            Output.WriteLine($"  {CommandLine("serve", "--config", directory.ConfigFile(id))}");
        }

        // After the last node, the launcher ends.
        CountEnd();
    }

    /// <summary>
    /// A majority elects its leader while the other nodes still start, and etcd's clients give up on a node without a
    /// leader. The wait is limited, because a node may be broken or removed.
    /// </summary>
    private static async Task WaitForFollowersAsync(Clerk clerk, IEnumerable<string> nodes, CancellationToken stopping)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        limit.CancelAfter(TimeSpan.FromSeconds(5));
        try
        {
            foreach (var node in nodes)
            {
                while (!await KnowsLeaderAsync(node))
                    await Task.Delay(20, limit.Token);
            }
        }
        catch (OperationCanceledException) when (!stopping.IsCancellationRequested)
        {
            // The cluster works without that node.
        }

        async Task<bool> KnowsLeaderAsync(string node)
        {
            try
            {
                return (await clerk.GetStatusAsync(node, limit.Token)).Leader != default;
            }
            catch (ClerkException)
            {
                return false;
            }
        }
    }

    private static async Task WaitForLeaderAsync(Clerk clerk, CancellationToken cancellationToken)
    {
        try
        {
            await clerk.GetAsync("ready", cancellationToken);
        }
        catch (KvRejectedException)
        {
            // Users are enabled. A node needs no leader to refuse a read, but everybody may ask for the members.
            await clerk.GetMembersAsync(cancellationToken);
        }
    }

    private async Task SayWhenReadyAsync(string[] nodes, CancellationToken cancellationToken)
    {
        var started = Stopwatch.GetTimestamp();
        try
        {
            var options = ClusterDirectory.Find(directory.FullPath) with { Endpoints = nodes };
            await using var clerk = RaftKvClient.Connect(options with { OperationTimeout = Timeout.InfiniteTimeSpan });
            await WaitForLeaderAsync(clerk, cancellationToken);
            await WaitForFollowersAsync(clerk, nodes, cancellationToken);
        }
        catch (OperationCanceledException)
        {
            return;
        }
        catch (Exception exception) when (exception is ClerkException or UsageException)
        {
            Output.WriteLine(exception.Message);
            return;
        }

        var seconds = Stopwatch.GetElapsedTime(started).TotalSeconds.ToString("0.0", CultureInfo.InvariantCulture);
        Output.WriteLine($"ready after {seconds} s; Ctrl+C stops all nodes. In another terminal:");
        foreach (var operation in (string[][])[["put", "greeting", "hello"], ["get", "greeting"], ["demo"]])
            Output.WriteLine($"  {CommandLine(["client", "--data", directory.FullPath, .. operation])}");
    }

    private static string CommandLine(params string[] arguments)
    {
        var program = NodeProcess.Program.Select(part => Path.IsPathRooted(part) ? AsTyped(part) : part);
        return string.Join(' ', program.Concat(arguments).Select(Quote));
    }

    /// <summary>The name of an installed program, or else a path that a shell does not look up in PATH.</summary>
    private static string AsTyped(string file)
    {
        var searched = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator);
        if (file == Environment.ProcessPath
            && searched.Select(Path.TrimEndingDirectorySeparator).Contains(Path.GetDirectoryName(file)))
            return Path.GetFileName(file);
        // The SDK installs a native tool as a link.
        if (searched.Select(folder => new FileInfo(Path.Combine(folder, "raftkv")))
            .FirstOrDefault(command => command.Exists)?.ResolveLinkTarget(returnFinalTarget: true)?.FullName == file)
            return "raftkv";
        var relative = Path.GetRelativePath(Environment.CurrentDirectory, file);
        return relative == Path.GetFileName(file) ? Path.Combine(".", relative) : relative;
    }

    /// <summary>Quotes a word for a shell.</summary>
    private static string Quote(string word) =>
        word.All(letter => char.IsLetterOrDigit(letter) || "_-./:,=+@".Contains(letter, StringComparison.Ordinal))
            ? word
            : $"'{word.Replace("'", "'\\''", StringComparison.Ordinal)}'";
}
