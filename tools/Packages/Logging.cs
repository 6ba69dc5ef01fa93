using log4net.Appender;
using log4net.Config;
using log4net.Layout;
using NLog;
using NLog.Web;
using Serilog;

namespace RaftKv.Packages;

/// <summary>Each logger writes to a file on the simulated disk.</summary>
internal static class Logging
{
    public static async Task<string> SerilogAsync()
    {
        var builder = WebApplication.CreateBuilder();
        builder.Services.AddSerilog(logger => logger.ReadFrom.Configuration(builder.Configuration)
            .WriteTo.Console().WriteTo.File("/data/serilog.txt"));
        await builder.FailRequestAsync();
        return File.ReadAllText("/data/serilog.txt");
    }

    public static async Task<string> NLogAsync()
    {
        LogManager.Setup()
            .LoadConfiguration(rules => rules.ForLogger(NLog.LogLevel.Info).WriteToFile("/data/nlog.txt"));
        var builder = WebApplication.CreateBuilder();
        builder.Host.UseNLog();
        await builder.FailRequestAsync();
        LogManager.Shutdown();
        return File.ReadAllText("/data/nlog.txt");
    }

    public static string Log4Net()
    {
        var layout = new PatternLayout("%date [%thread] %level %logger %username - %message%newline");
        var appender = new RollingFileAppender { File = "/data/log4net.txt", Layout = layout };
        appender.ActivateOptions();
        BasicConfigurator.Configure(appender);
        log4net.LogManager.GetLogger(typeof(Logging)).Error(MockApi.Word);
        log4net.LogManager.Shutdown();
        return File.ReadAllText("/data/log4net.txt");
    }
}
