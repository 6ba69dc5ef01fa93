namespace Samples;

/// <summary>Lets one project hold several small programs.</summary>
internal static class Menu
{
    /// <summary>Runs the program that the first argument names, with the other arguments.</summary>
    public static async Task<int> RunAsync(string[] args, Dictionary<string, Func<string[], Task>> programs)
    {
        if (args is not [var name, .. var rest] || !programs.TryGetValue(name, out var program))
        {
            Console.Error.WriteLine($"Name one of these programs: {string.Join(", ", programs.Keys)}.");
            return 2;
        }

        await program(rest);
        return 0;
    }
}
