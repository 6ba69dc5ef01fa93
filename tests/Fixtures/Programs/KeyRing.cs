using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;

namespace RaftKv.Programs;

/// <summary>ASP.NET Core's Data Protection creates its folder once, and remembers that in a static field.</summary>
internal static class KeyRing
{
    public static int PrintFolders()
    {
        using var services = new ServiceCollection().AddDataProtection().Services.BuildServiceProvider();
        _ = services.GetDataProtector("purpose");
        var home = Environment.GetEnvironmentVariable("HOME");
        Console.WriteLine($"the folder exists: {Directory.Exists($"{home}/.aspnet/DataProtection-Keys")}");
        return 0;
    }
}
