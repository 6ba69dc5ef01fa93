// Runs the register on real sockets and files: one replica, or a client that reads and writes.
using RaftKv.Hosting;
using Samples;

var list = Environment.GetEnvironmentVariable("REPLICAS") ?? "127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103";
var addresses = list.Split(',').Index().ToDictionary(each => $"replica{each.Index + 1}", each => each.Item);
var data = Environment.GetEnvironmentVariable("DATA") ?? "data";
var (name, value) = (args.FirstOrDefault(""), 0);
var isValid = args is ["write", var text]
    ? int.TryParse(text, out value)
    : args.Length == 1 && (name == "read" || addresses.ContainsKey(name));
if (!isValid)
{
    Console.Error.WriteLine($"Give one of {string.Join(", ", addresses.Keys)}, or 'read', or 'write NUMBER'.");
    return 2;
}

if (addresses.TryGetValue(name, out var address))
{
    using var machine = new LocalMachine(name, Path.Combine(data, name));
    await machine.RunAsync(async platform =>
    {
        var node = new NetworkNode(platform, name, addresses, Messages.Default);
        await Register.RunReplicaAsync(node, platform);
        return node;
    });
    Console.WriteLine($"{name} serves at {address}");
    await Task.Delay(Timeout.Infinite);
}

// A machine locks its directory, so each client needs its own.
var directory = Directory.CreateTempSubdirectory("register-");
string? answer;
using (var machine = new LocalMachine("client", directory.FullName))
{
    answer = await machine.RunAsync(async platform =>
    {
        using var node = new NetworkNode(platform, "client", addresses, Messages.Default);
        var register = new Register(node, [.. addresses.Keys]);

        // The first requests wait for the connections. A read may be repeated, but a write could take effect twice.
        int? read = null;
        for (var attempt = 0; attempt < 10 && read is null; attempt++)
            read = await register.ReadAsync();
        return read is null ? null : name == "read" ? $"{read}" : await register.WriteAsync(value) ? "done" : null;
    });
}

directory.Delete(recursive: true);
Console.WriteLine(answer ?? "no majority has answered in time");
return answer is null ? 1 : 0;
