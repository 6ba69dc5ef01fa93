using System.Collections.ObjectModel;

namespace RaftKv.Sim.Programs;

/// <summary>The environment variables of simulated programs. They tell each program where the others are.</summary>
internal static class Variables
{
    public static IReadOnlyDictionary<string, string> None => ReadOnlyDictionary<string, string>.Empty;

    /// <summary>Returns a copy with one more variable.</summary>
    public static IReadOnlyDictionary<string, string> With(
        IReadOnlyDictionary<string, string> variables, string name, string value)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(value);
        return new SortedDictionary<string, string>(variables.ToDictionary(), StringComparer.Ordinal)
        {
            [name] = value,
        };
    }

    /// <summary>Returns why a variable cannot exist; null if all can.</summary>
    public static string? ProblemOf(IReadOnlyDictionary<string, string> variables) => variables
        .Where(each => each.Key.Length == 0 || each.Key.AsSpan().ContainsAny('=', '\0') || each.Value is null
            || each.Value.Contains('\0', StringComparison.Ordinal))
        .Select(each => $"'{each.Key}' cannot be an environment variable: it needs a name without '=', and neither "
            + "name nor value may contain a null character.")
        .FirstOrDefault();

    /// <summary>Returns the variables of one host.</summary>
    /// <param name="options">The whole system.</param>
    /// <param name="service">The host's service.</param>
    /// <param name="copy">The number of the host in its service.</param>
    /// <param name="ofBuild">The variables of the host's build, which take precedence; null: it has none.</param>
    public static IReadOnlyDictionary<string, string> Of(
        ProgramOptions options, ServiceOptions service, int copy, IReadOnlyDictionary<string, string>? ofBuild = null)
    {
        var all = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, value) in options.Services.SelectMany(AddressesOf))
            all[name] = value;
        // Npgsql 10 would ask the machine's Kerberos library. Older versions refuse this in a connection string.
        if (options.Services.Any(other => other.Kind == ServiceKind.Postgres))
            all["PGGSSENCMODE"] = "disable";
        if (service is { Port: { } port, ConnectionString: null })
        {
            // A name with dots belongs to the mock of an outside API, which its callers reach with HTTPS.
            var hasHttps = service.Name.Contains('.', StringComparison.Ordinal) && port != 443;
            all["ASPNETCORE_URLS"] = $"http://*:{port}{(hasHttps ? ";https://*:443" : "")}";
        }

        foreach (var own in new[] { options.Environment, service.Environment, ofBuild ?? None })
        {
            // .NET's configuration ignores case, so an earlier variable in another spelling could win.
            var replaced = all.Keys.Intersect(own.Keys, StringComparer.OrdinalIgnoreCase).ToList();
            replaced.ForEach(name => all.Remove(name));
            foreach (var (name, value) in own)
                all[name] = service.Fill(value, copy);
        }

        return all;
    }

    /// <summary>The keys are those of Microsoft.Extensions.ServiceDiscovery and of GetConnectionString.</summary>
    private static IEnumerable<(string Name, string Value)> AddressesOf(ServiceOptions service)
    {
        if (service.Port is not { } port)
            return [];
        var endpoints = service.Hosts.Select(host => $"{host}:{port}");
        return service.ConnectionString is not { } text
            ? endpoints.Select((endpoint, index) => ($"services__{service.Name}__http__{index}", $"http://{endpoint}"))
            :
            [
                ($"ConnectionStrings__{service.Name}", text
                    .Replace("{host}", service.Hosts.First(), StringComparison.Ordinal)
                    .Replace("{port}", $"{port}", StringComparison.Ordinal)
                    .Replace("{endpoints}", string.Join(',', endpoints), StringComparison.Ordinal)),
            ];
    }
}
