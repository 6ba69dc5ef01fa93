using Microsoft.Extensions.Logging;
using RaftKv.Hosting.Disk;
using RaftKv.Maintenance;
using RaftKv.Server;

namespace RaftKv.Node.Startup;

/// <summary>Tells the operator that the entries which a salvage has lost may have protected the store.</summary>
internal static class SalvageWarning
{
    public static string Of(bool hasAuthentication) =>
        (hasAuthentication ? "Authentication is on. " : "Authentication is OFF: every client may do everything. ")
        + "Changes of users may be lost, so check for deleted users, old passwords and revoked permissions.";

    /// <summary>Logs the warning as soon as the users are known, if the directory has a salvage's files.</summary>
    public static void LogIfSalvaged(string directory, UserRules users, ILogger log)
    {
        const string Pattern = $"{StoreSalvage.DamagedPrefix}*";
        if (!DataPaths.OwnIn(directory, Pattern).Any())
            return;
        IDisposable? waiting = null;
        waiting = users.OnChange(() =>
        {
            if (waiting is null)
                return;
            waiting.Dispose();
            waiting = null;
            var warning = $"This store was recovered from a damaged log. {Of(users.Current!.Enabled)} "
                + $"To end this warning, move {Path.Combine(directory, Pattern)} away.";
            NodeLog.Remark(log, warning);
        });
    }
}
